import { assert, it } from "@effect/vitest"
import { execFileSync } from "node:child_process"
import { DatabaseSync } from "node:sqlite"

it("a member announces the SQLite version that it runs, not the version that Node was compiled with", () => {
  const source = new URL("../../../../src/internal/sqlite/versions/runtime.ts", import.meta.url)
  const program = `Object.defineProperty(process, "versions", { value: { ...process.versions, sqlite: "3.0.0" } })
    import(${JSON.stringify(source.href)}).then(({ version }) => process.stdout.write(version))`
  using database = new DatabaseSync(":memory:")
  const running = database.prepare("SELECT sqlite_version() AS version").get()?.["version"]
  assert.strictEqual(execFileSync(process.execPath, ["--eval", program], { encoding: "utf8" }), running)
})
