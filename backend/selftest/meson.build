# The node's own tests of whether a token computes correctly.
