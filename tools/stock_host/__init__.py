"""`make stock-host`: run swarmdrill in a QEMU guest with a stock Debian kernel."""
