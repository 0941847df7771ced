/**
 * The schema from which drizzle-kit 0.31.11 generated the migrations in this folder, with `--casing snake_case`. The
 * first version had no defaults, so `0002_defaults` rebuilds two parent tables. `0001_seed` is a custom migration.
 */
import { relations } from "drizzle-orm"
import { type AnySQLiteColumn, blob, integer, numeric, sqliteTable, text } from "drizzle-orm/sqlite-core"

export const users = sqliteTable("users", {
  id: integer().primaryKey({ autoIncrement: true }),
  name: text().notNull().unique(),
  balance: integer().notNull().default(0)
})

export const posts = sqliteTable("posts", {
  id: integer().primaryKey(),
  authorId: integer().notNull().references(() => users.id, { onDelete: "cascade" }),
  replyTo: integer().references((): AnySQLiteColumn => posts.id, { onDelete: "cascade" }),
  isPublic: integer({ mode: "boolean" }).default(false)
})

export const files = sqliteTable("files", {
  id: integer().primaryKey(),
  postId: integer().notNull().references(() => posts.id, { onDelete: "cascade" }),
  at: integer({ mode: "timestamp" }),
  tags: text({ mode: "json" }),
  bytes: blob({ mode: "buffer" }),
  hash: blob({ mode: "bigint" }),
  size: numeric({ mode: "bigint" })
})

export const ofUsers = relations(users, ({ many }) => ({ posts: many(posts) }))

export const ofPosts = relations(posts, ({ one }) => ({
  author: one(users, { fields: [posts.authorId], references: [users.id] })
}))
