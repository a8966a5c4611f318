"""A class on one host: a seat for each trainee, the logins, and who has solved what."""
