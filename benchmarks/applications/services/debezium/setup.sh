#!/bin/bash
# Removes the connector's offsets and replication slot, and empties the table.
rm -rf "$STATE"
psql -q -c "SELECT pg_terminate_backend(active_pid, 5000) FROM pg_replication_slots WHERE active" \
    -c "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots" \
    -c "DROP TABLE IF EXISTS orders" -c "CREATE TABLE orders (id bigint PRIMARY KEY)"
