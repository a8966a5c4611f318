"""Write the manual's pages about claims from the stored runs."""
