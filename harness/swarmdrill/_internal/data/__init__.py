"""Follow the data in volumes, bind mounts and databases through a drill."""
