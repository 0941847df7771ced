/**
 * Random transactions with foreign key pragmas, savepoints, strings and caught errors, compared with a model. The model
 * commits an orphan row only if foreign keys were off for it, and is itself compared with plain SQLite.
 */
import { assert, it } from "@effect/vitest"
import { Effect, Exit } from "effect"
import type { SqlClient } from "effect/sql"
import { DatabaseSync } from "node:sqlite"
import * as Seeds from "../../../../../../test/fixtures/Seeds.ts"
import { clientOf, serve } from "../../../route.ts"
import { startMember } from "../../../singleMember.ts"
import { seededRandom } from "../../../statements.ts"

/** An older orphan row and a malformed key, which no program touches. */
const unrelated = `PRAGMA foreign_keys = OFF; CREATE TABLE a (id PRIMARY KEY, x);
  CREATE TABLE malformed (x REFERENCES a (x)); CREATE TABLE older (id REFERENCES a DEFERRABLE INITIALLY DEFERRED);
  INSERT INTO older VALUES (9)`
const createParent = "CREATE TABLE p (id INTEGER PRIMARY KEY)"
const reset = `DROP TABLE IF EXISTS eager; DROP TABLE IF EXISTS lazy; DROP TABLE IF EXISTS p; ${createParent};
  CREATE TABLE eager (id REFERENCES p ON DELETE CASCADE);
  CREATE TABLE lazy (id REFERENCES p ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED);
  INSERT INTO p VALUES (1); INSERT INTO eager VALUES (1)`
const content =
  "SELECT 'p' || id FROM p UNION ALL SELECT 'eager' || id FROM eager UNION ALL SELECT 'lazy' || id FROM lazy ORDER BY 1"

/** The state that a rollback restores. */
interface State {
  readonly parents: ReadonlyArray<number>
  /** `isExempt` marks a row that became an orphan while foreign keys were off. */
  readonly children: ReadonlyArray<{ readonly table: string; readonly id: number; readonly isExempt: boolean }>
  /** The violations that SQLite has stopped counting. Only the outer commit fails for them, through `isDoomed`. */
  readonly uncounted: State["children"]
  readonly isOff: boolean
  readonly wasOff: boolean
  readonly isDoomed: boolean
}

const initial: State = {
  parents: [1],
  children: [{ table: "eager", id: 1, isExempt: false }],
  uncounted: [],
  isOff: false,
  wasOff: false,
  isDoomed: false
}

const rowsOf = ({ children, parents }: State) =>
  [...parents.map((id) => `p${id}`), ...children.map(({ id, table }) => table + id)].toSorted()

/** A SQL string or a nested transaction. The program catches its error. */
interface Action {
  readonly body: string | ReadonlyArray<Action>
  readonly fails: boolean
}

const ok = (body: string): Action => ({ body, fails: false })

/** Generates a program while it computes the program's outcome. */
class Model {
  state = initial
  hasTurnedOff = false
  #isDeferred = false
  readonly #random: (limit: number) => number

  constructor(seed: number) {
    this.#random = seededRandom(seed)
  }

  get commits(): boolean {
    return !this.state.isDoomed && this.#violations.length === 0
  }

  get #violations(): State["children"] {
    return this.state.children.filter(({ id, isExempt }) => !isExempt && !this.state.parents.includes(id))
  }

  get #countsViolation(): boolean {
    return this.#violations.some((row) => !this.state.uncounted.includes(row))
  }

  block(depth: number): ReadonlyArray<Action> {
    return Array.from({ length: 2 + this.#random(4) }, () => this.#group(depth)).flat()
  }

  #group(depth: number): ReadonlyArray<Action> {
    const [before, kind, rollsBack] = [this.state, this.#random(depth < 2 ? 9 : 1), this.#random(2) === 0]
    if (kind < 5) return [this.#statement()]
    if (kind > 6) return [this.#string(kind === 8, rollsBack)]
    const body = this.block(depth + 1)
    if (rollsBack) this.state = before
    if (kind === 5) return [{ body, fails: rollsBack }]
    return [ok("SAVEPOINT s"), ...body, ...rollsBack ? [ok("ROLLBACK TO s")] : [], ok("RELEASE s")]
  }

  #string(hasBegin: boolean, endsInError: boolean): Action {
    const [before, wasDeferred] = [this.state, this.#isDeferred]
    const parts = hasBegin ? [this.#defer(true)] : []
    while (parts.length < 3 && !parts.at(-1)?.fails) parts.push(hasBegin ? this.#write() : this.#statement())
    if (endsInError) parts.push({ body: "DELETE FROM missing", fails: true })
    const fails = parts.some((part) => part.fails) || hasBegin && !wasDeferred && this.#countsViolation
    if (fails) this.state = before
    else if (hasBegin) this.#isDeferred = wasDeferred
    const text = parts.map(({ body }) => body).join("; ")
    return { body: hasBegin ? `BEGIN; ${text}; COMMIT` : text, fails }
  }

  #set(change: Partial<State>): void {
    this.state = { ...this.state, ...change }
  }

  /** Ending deferral resets SQLite's count of violations, and so does a write without foreign keys. */
  #resetCount(): void {
    this.#set({ isDoomed: !this.commits, uncounted: this.#violations })
  }

  #defer(isOn: boolean): Action {
    this.#isDeferred = isOn
    if (!isOn) this.#resetCount()
    return ok(`PRAGMA defer_foreign_keys = ${isOn}`)
  }

  #statement(): Action {
    const [kind, isOn] = [this.#random(5), this.#random(2) === 0]
    if (kind > 1) return this.#write()
    if (kind === 0) return this.#defer(isOn)
    this.hasTurnedOff ||= !isOn
    this.#set({ isOff: !isOn, wasOff: this.state.wasOff || !isOn })
    return ok(`PRAGMA foreign_keys = ${isOn}`)
  }

  #write(): Action {
    const [{ children, isOff, parents, uncounted, wasOff }, kind, id] = [
      this.state,
      this.#random(7),
      1 + this.#random(2)
    ]
    // In plain SQLite too, adding the parent of an older or uncounted orphan would cancel an unrelated violation.
    if (kind > 3 && children.some((row) => row.isExempt && row.id === id)) return ok("SELECT 1")
    if (kind > 3 && this.#countsViolation && uncounted.some((row) => row.id === id)) return ok("SELECT 1")
    // SQLite does not count an immediate key's violation as resolved once deferral has ended.
    if (!this.#isDeferred && this.#violations.some(({ table }) => table === "eager")) return ok("SELECT 1")
    if (isOff || kind === 3 && this.hasTurnedOff) this.#resetCount()
    if (kind < 2) {
      const [table, isOrphan] = [kind === 0 ? "eager" : "lazy", !parents.includes(id)]
      const fails = isOrphan && table === "eager" && !isOff && !this.#isDeferred
      if (!fails) this.#set({ children: [...children, { table, id, isExempt: isOrphan && isOff }] })
      return { body: `INSERT INTO ${table} VALUES (${id})`, fails }
    }
    if (kind === 2) {
      this.#remove(parents.filter((each) => each === id), isOff)
      return ok(`DELETE FROM p WHERE id = ${id}`)
    }
    if (kind === 3) {
      if (this.hasTurnedOff && !wasOff && children.length > 0) this.#set({ isDoomed: true })
      this.#remove(parents, this.hasTurnedOff)
      return ok(`DROP TABLE p; ${createParent}`)
    }
    this.#set({ parents: [...new Set([...parents, id])] })
    return ok(`INSERT OR IGNORE INTO p VALUES (${id})`)
  }

  #remove(ids: ReadonlyArray<number>, keepsChildren: boolean): void {
    const { children, parents } = this.state
    this.#set({
      parents: parents.filter((id) => !ids.includes(id)),
      children: children.flatMap((row) =>
        ids.includes(row.id) ? keepsChildren ? [{ ...row, isExempt: true }] : [] : [row]
      )
    })
  }
}

/** Runs actions, and adds those with an unexpected outcome to `wrong`. */
const run = (sql: SqlClient.SqlClient, actions: ReadonlyArray<Action>, wrong: Array<Action>): Effect.Effect<void> =>
  Effect.gen(function*() {
    for (const { body, fails } of actions) {
      // A raw result contains `changes()` and `last_insert_rowid()`, so the commit validates both.
      const effect: Effect.Effect<unknown, unknown> = typeof body === "string"
        ? sql.unsafe(body).raw
        : sql.withTransaction(Effect.andThen(run(sql, body, wrong), fails ? Effect.fail("undo") : Effect.void))
      if ((yield* Effect.isFailure(effect)) !== fails) wrong.push({ body, fails })
    }
  })

/** The program as SQL strings, with savepoints for its nested transactions. */
const flatten = (actions: ReadonlyArray<Action>): ReadonlyArray<Action> =>
  actions.flatMap(({ body, fails }) =>
    typeof body === "string"
      ? [{ body, fails }]
      : [ok("SAVEPOINT n"), ...flatten(body), ...fails ? [ok("ROLLBACK TO n")] : [], ok("RELEASE n")]
  )

const onPlainSqlite = (strings: ReadonlyArray<string>) => {
  const plain = new DatabaseSync(":memory:")
  plain.exec(`${reset}; BEGIN; ${strings.join("; ").replaceAll(/BEGIN|COMMIT/g, "")}; COMMIT`)
  const rows = plain.prepare(content).all().flatMap(Object.values)
  plain.close()
  return rows
}

const programs = Seeds.amount(40, 400)

/** The seeds of rare programs, in which a string's `COMMIT` follows a reset of SQLite's count of violations. */
const rare = [12_035, 12_119, 13_914]

it.live.each(["member", "HTTP", "batch"])("random programs match the model: %s", (path) =>
  Effect.gen(function*() {
    const member = yield* Effect.tap(startMember(), (sql) => sql.unsafe(unrelated))
    const sql = path === "HTTP" ? yield* clientOf({ urls: [yield* serve(member)], requestTimeout: 30_000 }) : member
    for (let count = 0, drawn = 0; count < (path === "HTTP" ? programs / 4 : programs); drawn++) {
      const seed = rare[drawn] ?? Seeds.first * 10_000 + drawn
      const model = new Model(seed)
      const actions = model.block(0)
      const strings = flatten(actions).map(({ body }) => String(body))
      const catchesErrors = flatten(actions).some(({ fails }) => fails)
      if (path === "batch" && catchesErrors) continue
      count++
      yield* member.unsafe(reset)
      const wrong: Array<Action> = []
      const exit = yield* Effect.exit(
        path === "batch"
          ? Effect.asVoid(sql.batch(strings.map((text) => sql.unsafe(text))))
          : sql.withTransaction(run(sql, actions, wrong))
      )
      const label = `program ${seed}: ${JSON.stringify(actions)}: ${String(exit)}`
      const expected = rowsOf(model.commits ? model.state : initial)
      assert.strictEqual(Exit.isSuccess(exit), model.commits, label)
      assert.deepStrictEqual((yield* sql.unsafe(content).values).flat(), expected, label)
      assert.deepStrictEqual(wrong, [], label)
      if (!model.commits) continue
      if (!model.hasTurnedOff && !catchesErrors) assert.deepStrictEqual(onPlainSqlite(strings), expected, label)
    }
  }).pipe(Effect.scoped))
