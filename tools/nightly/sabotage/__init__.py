"""Procedures that look right and are not: small changes to good ones, of which the judge has to say what is wrong."""
