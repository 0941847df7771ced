/** Tests that a retried callback with writes on `db` commits if 0.7.0 or 0.8.0 committed it with correct data. */
import { afterAll, describe, expect, it } from "@effect/vitest"
import { cpSync } from "node:fs"
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import { linkStableDrizzle } from "../../scripts/packaging/packages.ts"
import { ifComplete } from "../fixtures/completeRun.ts"
import { type Release, unpack } from "../released/Release.ts"
import * as Current from "./CallbackRunner.ts"
import { attempts, type Callback, dataAfter, paths } from "./CallbackRunner.ts"

/** Copies the release's SQL package next to stable Drizzle, because other tests load it with the prerelease. */
const startRelease = async (release: Release) => {
  const archive = unpack(release)
  const [folder, sql, runner] = [join(archive, "callbacks"), "node_modules/@effect-raft/sql", "CallbackRunner.ts"]
  cpSync(join(archive, sql), join(folder, sql), { recursive: true })
  cpSync(join(import.meta.dirname, runner), join(folder, runner))
  linkStableDrizzle(folder)
  const { start }: typeof Current = await import(/* @vite-ignore */ pathToFileURL(join(folder, runner)).href)
  return start()
}

const [current, ...released] = await Promise.all([Current.start(), startRelease("c3a3909"), startRelease("b34df1e")])
afterAll(() => Promise.all([current, ...released].map(({ stop }) => stop())))

const set = (value: number | string, where = "id = 1") => `UPDATE items SET n = ${value} WHERE ${where}`
const upsert = (row: string, target = "") =>
  `INSERT INTO items ${row} ON CONFLICT ${target} DO UPDATE SET n = excluded.n`
const [audit, tag, readTags] = ["INSERT INTO audit VALUES (1)", "INSERT INTO tags VALUES (1)", "SELECT * FROM tags"]
const first = (attempt: number, sql: string) => attempt === 1 ? [sql] : []

/** The correct data is that of the last attempt alone, unless a row names another attempt. */
const correct: ReadonlyArray<readonly [string, Callback, number?]> = [
  ["writes two audit rows", () => [audit, audit]],
  ["stores a timestamp", (n) => [set(n), audit]],
  ["keeps the latest timestamp", (n) => [set(n, `id = 1 AND (n IS NULL OR n < ${n})`)]],
  ["updates the rows below a rising bound", (n) => [set(7, `id <= ${n}`)]],
  ["sets two rows to a constant", () => [set(1), set(1, "id = 2")]],
  ["updates one more row in each attempt", (n) => [1, 2, 3].slice(0, n).map((id) => set(n, `id = ${id}`))],
  ["upserts a timestamp by position", (n) => [upsert(`VALUES (9, ${n}, 'z')`)]],
  ["upserts a timestamp by a unique column", (n) => [upsert(`(id, n, name) VALUES (NULL, ${n}, 'z')`, "(name)")]],
  ["creates a missing tag first", (n) => [readTags, ...first(n, tag), audit], 1],
  ["creates a missing tag last", (n) => [audit, readTags, ...first(n, tag)], 1],
  ["writes in another order", (n) => n === 1 ? [tag, audit] : [audit, tag]],
  ["adds a write before the others", (n) => n === 1 ? [audit] : [tag, audit]],
  ["moves an amount between rows", () => [set("n - 5"), set("n + 5", "id = 2")]],
  ["increments and renames twice", () => [set("n + 1, name = 'x'"), set("coalesce(n, 0) + 1, name = 'y'")]],
  ["increments twice", () => [set("n + 1"), set("n + 1")]],
  ["inserts a row and updates it", (n) => ["INSERT INTO items VALUES (9, 0, 'z')", set(n, "id = 9")]],
  ["replaces a table's rows", () => ["DELETE FROM tags", tag]],
  ["takes and releases a lock", (n) => [set(n, "id = 1 AND n = 0"), set(0, `id = 1 AND n = ${n}`)]],
  ["resets a status after a failure", (n) => [set(1), ...first(n, set(2))]],
  [
    "deletes its upsert after a failure",
    (n) => [upsert("VALUES (9, 1, 'z')"), ...first(n, "DELETE FROM items WHERE id = 9")]
  ],
  ["reads a row and ensures it", () => ["SELECT * FROM items", "INSERT OR IGNORE INTO items VALUES (9, 0, 'z')"]],
  ["writes two tables in one string", () => ["SELECT * FROM items", `${set(1)}; ${audit}`]]
]

/** 0.7.0 committed these with wrong data. */
const wrong: ReadonlyArray<readonly [string, Callback]> = [
  ["upserts a new key", (n) => [upsert(`VALUES (${10 + n}, 0, NULL)`, "(id)")]],
  ["upserts a generated key", (n) => [upsert(`(n) VALUES (${n})`)]],
  ["updates another row", (n) => [set(7, `id = ${n}`)]],
  ["updates the rows below a falling bound", (n) => [set(7, `id <= ${4 - n}`)]],
  ["takes a lock with a new token", (n) => [set(n, "id = 1 AND n = 0")]],
  ["undoes an increment", (n) => [set("n + 1"), ...first(n, set("n - 1"))]],
  ["compensates in the same table", (n) => [audit, ...first(n, "INSERT INTO audit VALUES (-1)")]],
  ["compensates in another table", (n) => [audit, ...first(n, tag)]],
  ["takes another branch", (n) => [n === 1 ? tag : audit]],
  ["takes another branch before a common write", (n) => [n === 1 ? tag : set(1), audit]],
  ["takes another branch after finding its own row", (n) => [readTags, n === 1 ? tag : audit]],
  ["no longer takes a branch before a common write", (n) => [...first(n, tag), audit]],
  ["compensates after a timestamp", (n) => [set(n), ...first(n, tag)]],
  ["leaves an error beside a reset status", (n) => [set(1), ...first(n, set("2, name = 'error'"))]],
  ["advances rows by one stage", () => [set(2, "n = 1"), set(1, "n = 0")]]
]

const outcomesOf = (path: typeof paths[number], callback: Callback) =>
  Promise.all([current, ...released].map(({ run }) => run(path, callback)))

describe.each(paths)("a callback that writes through %s", (path) => {
  it.for(correct)("still commits if it %s", async ([, callback, attempt = attempts]) => {
    const data = dataAfter(callback(attempt))
    const [now, ...before] = await outcomesOf(path, callback)
    expect(path !== "Drizzle" || before.includes(data), "a release committed it").toBe(true)
    expect(before.includes(data) ? [data] : [data, "fails"]).toContain(now)
  })

  it.for(wrong)("fails if it %s", async ([, callback]) => {
    expect(await current.run(path, callback)).toBe("fails")
    if (path !== "Drizzle") return
    expect(["fails", dataAfter(callback(attempts))]).not.toContain(await released[0].run(path, callback))
  })
})

const statements: Callback = (n) => [
  set(n),
  set(5, "id = 2"),
  set("n + 1"),
  upsert(`VALUES (9, ${n}, 'z')`),
  "DELETE FROM items WHERE id = 9",
  "SELECT * FROM items",
  ...ifComplete(audit, set(5), set(6, "n = 0"), "INSERT OR IGNORE INTO items VALUES (9, 0, 'z')"),
  ...ifComplete("REPLACE INTO items VALUES (1, 4, 'a')")
]

it.for([...statements(1).entries()])("commits each pair that starts with statement %i, %s", async ([one]) => {
  for (const other of statements(1).keys()) {
    const callback: Callback = (n) => [one, other].flatMap((at) => statements(n)[at] ?? [])
    const data = dataAfter(callback(attempts))
    const [now, ...before] = await outcomesOf("Drizzle", callback)
    expect.soft(before.includes(data) ? [data] : [data, "fails"], callback(1).join("; ")).toContain(now)
  }
})
