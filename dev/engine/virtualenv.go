package main

import (
	"os"
	"path/filepath"

	"github.com/pulumi/pulumi/sdk/v3/go/common/workspace"
)

// This host expects the option `virtualenv` as a flag, which the newer engine no longer passes. So it
// reads the option from the project, and puts that environment first on PATH.
func init() {
	project, file, err := workspace.DetectProjectAndPath()
	if err != nil {
		return
	}
	if name, ok := project.Runtime.Options()["virtualenv"].(string); ok {
		programs := filepath.Join(resolveVirtualEnvironmentPath(filepath.Dir(file), name), "bin")
		os.Setenv("PATH", programs+string(os.PathListSeparator)+os.Getenv("PATH"))
	}
}
