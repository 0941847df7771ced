/** A Promise application that applies the migrations in `drizzle`, adds a user with a post, and counts the posts. */
import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import * as DrizzlePromise from "@effect-raft/sql/DrizzlePromise"
import { sql } from "drizzle-orm-stable"
import { ManagedRuntime } from "effect"

const migrate = DrizzlePromise.migrate({ migrationsFolder: "drizzle" })
const node = RaftNode.layer([Sql.service()], { directory: "data", listen: process.argv[2], migrate })
const runtime = ManagedRuntime.make(node)
const db = await runtime.runPromise(DrizzlePromise.make())
await db.transaction(async (tx) => {
  const { lastInsertRowid } = await tx.run("INSERT INTO users (name, balance) VALUES (random(), 0)")
  await tx.run(sql`INSERT INTO posts (authorId) VALUES (${lastInsertRowid})`)
})
console.log(`posts: ${await db.$count(sql`posts`)}`)
await runtime.dispose()
