"""Build a look-alike of Docker's apt repository from Debian's programs, for hosts that cannot reach the real one."""
