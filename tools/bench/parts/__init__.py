"""What is measured by itself, of HEAD alone: one module for each of `page.PARTS`."""
