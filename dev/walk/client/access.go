package main

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"os"
	"sync"
	"time"
)

// Access is the login of a client: an entry of the stack's output `clients`.
type Access struct {
	Endpoints []string `json:"endpoints"`
	User      string   `json:"user"`
	Password  string   `json:"password"`
	CA        string   `json:"ca"`
	Cert      string   `json:"cert"`
	Key       string   `json:"key"`
	Prefix    string   `json:"keys"`

	config *tls.Config
}

func readAccess(path string) (*Access, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	access := &Access{}
	if err := json.Unmarshal(text, access); err != nil {
		return nil, err
	}
	certificate, err := tls.X509KeyPair([]byte(access.Cert), []byte(access.Key))
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM([]byte(access.CA)) {
		return nil, errors.New("no CA in " + path)
	}
	access.config = &tls.Config{Certificates: []tls.Certificate{certificate}, RootCAs: pool}
	return access, nil
}

// AccessFile is read again whenever it has changed, as by `etcd-cluster client` and a reload.
type AccessFile struct {
	path    string
	mutex   sync.Mutex
	changed time.Time
	access  *Access
}

// Current returns the access that the file has now.
func (file *AccessFile) Current() (*Access, error) {
	file.mutex.Lock()
	defer file.mutex.Unlock()
	info, err := os.Stat(file.path)
	if err != nil {
		return nil, err
	}
	if file.access == nil || info.ModTime() != file.changed {
		access, err := readAccess(file.path)
		if err != nil {
			return nil, err
		}
		file.access, file.changed = access, info.ModTime()
	}
	return file.access, nil
}
