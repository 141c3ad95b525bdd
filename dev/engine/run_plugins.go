// Compiled into the old Python language host, so that it runs a plugin that has a PulumiPlugin.yaml.
package main

import (
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

// installNothing leaves dependencies to the first Python on PATH. The host ignores runtime options, and
// would turn the plugin's directory itself into a virtual environment.
func installNothing(...interface{}) error { return nil }

// pluginDirectory reads `info.program_directory` of a RunPluginRequest. The host is older than that
// field, and the engine no longer sends `program`.
func pluginDirectory(request proto.Message) string {
	const info, programDirectory = 5, 2
	return string(field(field(request.ProtoReflect().GetUnknown(), info), programDirectory))
}

func field(message []byte, wanted protowire.Number) []byte {
	for {
		number, _, length := protowire.ConsumeField(message)
		if length < 0 {
			return nil
		}
		if number == wanted {
			value, _ := protowire.ConsumeBytes(message[protowire.SizeTag(number):])
			return value
		}
		message = message[length:]
	}
}
