"""What the mirror service and the administration suite share: names, stored records and offset translation."""
