"""Options, offline checks, rehearsals and random trials (`swarmdrill upgrade`)."""
