// The server of step-ca with its PKCS#11 support. Debian has all of its packages except this entry point.
package main

import (
	"log"
	"os"

	"github.com/smallstep/certificates/commands"
	"github.com/smallstep/cli-utils/step"
	"github.com/urfave/cli"

	_ "github.com/smallstep/certificates/cas/softcas"
	_ "go.step.sm/crypto/kms/pkcs11"
)

func main() {
	if err := step.Init(); err != nil {
		log.Fatal(err)
	}

	app := cli.NewApp()
	app.Flags = commands.AppCommand.Flags
	app.Action = commands.AppCommand.Action
	if err := app.Run(os.Args); err != nil {
		log.Fatal(err)
	}
}
