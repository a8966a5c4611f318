"""`swarmdrill upgrade`: what it is asked for, one drill of it, and many random ones."""
