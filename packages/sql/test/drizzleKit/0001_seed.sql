-- Custom SQL migration file, put your code below! --
INSERT INTO users (name, balance) VALUES ('a', 0);
INSERT INTO posts (id, author_id, reply_to) VALUES (10, 1, NULL), (11, 1, 10);
INSERT INTO files (post_id) VALUES (11);--> statement-breakpoint
