# The programs of a release, for tests beside cluster.sh; sourced.

# build_released VERSION: craton, cratond and libcraton-pkcs11.so of that release are then in $released/build. Skips the test where there is no git history.
build_released() {
	"$tests/support/build-released" "$1" || exit
	released=$CRATON_BUILD/released-$1
}
