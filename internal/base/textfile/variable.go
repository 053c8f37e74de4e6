package textfile

import (
	"errors"
	"os"
	"strings"
)

// Variable returns NAME if the path of a file with a secret is ${env.NAME}. Then
// that variable of the environment has what the file would have.
func Variable(path string) (name string, ok bool) {
	name, begins := strings.CutPrefix(path, "${env.")
	name, ends := strings.CutSuffix(name, "}")
	return name, begins && ends && !strings.Contains(name, "}")
}

// ReadSecretBytes returns the bytes of a file with secrets, or of the [Variable]
// in its place. Its errors quote no secret.
func ReadSecretBytes(path string) ([]byte, error) { return readSecrets(path, os.ReadFile) }

// ReadSecretText does the same as [ReadSecretBytes], and reads a file as [Read] does.
func ReadSecretText(path string) ([]byte, error) { return readSecrets(path, Read) }

func readSecrets(path string, readFile func(string) ([]byte, error)) ([]byte, error) {
	name, ok := Variable(path)
	if !ok {
		data, err := readFile(path)
		return data, HidePath(path, err)
	}
	if value := os.Getenv(name); value != "" {
		return []byte(value), nil
	}
	return nil, errors.New("the environment has no variable " + name)
}
