# The RPMs and the tar archive are made by `pack`, which builds this library for `relink`.
static_library('gnutls-stubs', 'gnutls.c', pic: true, build_by_default: false)
