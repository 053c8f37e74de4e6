package plugincmd

import (
	"cmp"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/plugins/guest"
)

// pemKey is the type of the PEM block with a private key (RFC 5958). openssl
// uses the same.
const pemKey = "PRIVATE KEY"

func pluginKeygenCommand(std streams) *cobra.Command {
	return &cobra.Command{
		Use:     "keygen FILE",
		Short:   "Make a key that signs plugins",
		Long:    "Make a private key that signs plugins, in a new file that only you can read. Print what nodes need to trust it.",
		Example: "  edgecache plugin keygen plugins.key",
		Args:    term.Args(cobra.ExactArgs(1)),
		RunE: func(_ *cobra.Command, args []string) error {
			_, key, err := ed25519.GenerateKey(rand.Reader)
			if err != nil {
				return err
			}
			if err := writeSigningKey(args[0], key); err != nil {
				return err
			}
			fmt.Fprintf(std.out, "%s: keep it secret; next: edgecache plugin sign --key %[1]s MODULE.wasm\n", args[0])
			tellTrust(std, key)
			return nil
		},
	}
}

func pluginSignCommand(std streams) *cobra.Command {
	var files pluginFiles
	path, moduleOnly := "", false
	c := &cobra.Command{
		Use:   "sign [MODULE.wasm] --key FILE",
		Short: "Sign a plugin, so that nodes know whose it is",
		Long: "Sign a module and its manifest with an ed25519 key from plugin keygen or openssl genpkey,\n" +
			"and write the signature beside it. " + defaultModule + neverBuilt,
		Example: "  edgecache plugin sign mine --key plugins.key",
		Args:    term.Args(cobra.MaximumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if path == "" {
				return term.Usage(cmd, errors.New("--key FILE expected; edgecache plugin keygen FILE makes one"))
			}
			key, err := readSigningKey(path)
			if err != nil {
				return err
			}
			module, err := ModuleToShip(std.err, hereOr(args))
			if err != nil {
				return err
			}
			var signature string
			if moduleOnly {
				signature, err = guest.SignModule(module, key)
			} else {
				signature, err = guest.Sign(module, files.manifestOf(module), key)
			}
			if err != nil {
				return err
			}
			fmt.Fprintf(std.out, "%s; it belongs beside the module\n", signature)
			tellTrust(std, key)
			return nil
		},
	}
	files.flags(c, false)
	c.Flags().StringVar(&path, "key", "", "the private key")
	c.Flags().BoolVar(&moduleOnly, "module-only", false, "do not sign the manifest, for nodes that accept only such signatures")
	return c
}

// tellTrust prints the configuration with which a node runs only plugins that
// this key has signed.
func tellTrust(std streams, key ed25519.PrivateKey) {
	fmt.Fprintf(std.out, "in the configuration of nodes that are to run only what this key signed:\nplugins: {require: signature, trust: [%q]}\n", guest.PublicText(key))
}

// writeSigningKey writes a private key to a new file. It never overwrites one.
func writeSigningKey(path string, key ed25519.PrivateKey) error {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s is there already, and what it signed would need it; another name expected", path)
	} else if err != nil {
		return err
	}
	return cmp.Or(pem.Encode(f, &pem.Block{Type: pemKey, Bytes: der}), f.Close())
}

func readSigningKey(path string) (ed25519.PrivateKey, error) {
	text, err := textfile.ReadPEM(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w; edgecache plugin keygen %s makes one", err, path)
	} else if err != nil {
		return nil, err
	}
	if block, _ := pem.Decode(text); block != nil && block.Type == pemKey {
		if key, err := x509.ParsePKCS8PrivateKey(block.Bytes); err == nil {
			if key, ok := key.(ed25519.PrivateKey); ok {
				return key, nil
			}
		}
	}
	return nil, fmt.Errorf("%s: a private key of ed25519 in PEM expected, as edgecache plugin keygen makes it", path)
}
