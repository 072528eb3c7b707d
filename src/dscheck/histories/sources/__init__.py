"""The first stage of reading: from files to records, or to columns of cells. It gives no meaning to them."""
