CREATE TABLE charges (id int, item int);
CREATE TABLE outbox (id int);
CREATE TABLE shipments (id int PRIMARY KEY);
