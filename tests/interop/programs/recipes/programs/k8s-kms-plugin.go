// An imitation of k8s-kms-plugin 1.0 with AES-GCM, which Debian does not have. It has that program's options and its way of finding keys,
// and uses Kubernetes' gRPC service and crypto11. Its ciphertext is the nonce and the output of AES-GCM, not a JWE.
package main

import (
	"context"
	"crypto/cipher"
	"encoding/hex"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"time"

	"github.com/ThalesIgnite/crypto11"
	"k8s.io/kms/pkg/service"
)

type key struct {
	id     string // CKA_ID in hex, which the API server stores beside the data
	label  []byte
	gcm    cipher.AEAD
	random io.Reader
}

// The first key encrypts. All keys decrypt.
type plugin []key

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

// openKey finds the key that the options with this prefix name.
func openKey(options *flag.FlagSet, prefix string, arguments []string, pinVariable string) key {
	library := options.String(prefix+"p11-lib", "", "the module")
	tokenLabel := options.String(prefix+"p11-label", "", "the token's label")
	label := options.String(prefix+"p11-key-label", "", "the key's label")
	family := options.String(prefix+"algorithm-family", "", "aes-gcm")
	options.Parse(arguments)
	if *family != "aes-gcm" {
		log.Fatalf("--%salgorithm-family is %q, but only aes-gcm is imitated", prefix, *family)
	}

	token := must(crypto11.Configure(&crypto11.Config{Path: *library, TokenLabel: *tokenLabel, Pin: os.Getenv(pinVariable)}))
	secret := must(token.FindKey(nil, []byte(*label)))
	if secret == nil {
		log.Fatalf("no key has the label %s", *label)
	}

	id := must(token.GetAttribute(secret, crypto11.CkaId)).Value
	secret = must(token.FindKey(id, []byte(*label)))
	must(token.GetAttribute(secret, crypto11.CkaValueLen))
	return key{hex.EncodeToString(id), []byte(*label), must(secret.NewGCM()), must(token.NewRandomReader())}
}

func (keys plugin) Status(context.Context) (*service.StatusResponse, error) {
	return &service.StatusResponse{Version: "v2", Healthz: "ok", KeyID: keys[0].id}, nil
}

func (keys plugin) Encrypt(_ context.Context, _ string, plaintext []byte) (*service.EncryptResponse, error) {
	key := keys[0]
	nonce := make([]byte, key.gcm.NonceSize())
	must(io.ReadFull(key.random, nonce))

	sealed := key.gcm.Seal(nil, nonce, plaintext, key.label)
	return &service.EncryptResponse{Ciphertext: append(nonce, sealed...), KeyID: key.id}, nil
}

func (keys plugin) Decrypt(_ context.Context, _ string, request *service.DecryptRequest) ([]byte, error) {
	for _, key := range keys {
		if key.id == request.KeyID {
			size := key.gcm.NonceSize()
			return must(key.gcm.Open(nil, request.Ciphertext[:size], request.Ciphertext[size:], key.label)), nil
		}
	}
	return nil, fmt.Errorf("unknown key ID: %s", request.KeyID)
}

func main() {
	if len(os.Args) < 2 || os.Args[1] != "serve" {
		log.Fatal("usage: k8s-kms-plugin serve OPTION... [rotation OPTION...]")
	}

	serve := flag.NewFlagSet("serve", flag.ExitOnError)
	socket := serve.String("socket", "", "the Unix socket")
	keys := plugin{openKey(serve, "", os.Args[2:], "K8S_KMS_PLUGIN_SERVE_P11_PIN")}
	if serve.Arg(0) == "rotation" {
		rotation := flag.NewFlagSet("rotation", flag.ExitOnError)
		keys = append(keys, openKey(rotation, "old-", serve.Args()[1:], "K8S_KMS_PLUGIN_SERVE_ROTATION_OLD_P11_PIN"))
	}

	os.Remove(*socket)
	log.Fatal(service.NewGRPCService(*socket, time.Minute, keys).ListenAndServe())
}
