/**
 * Keeps a console script from deleting rows that it would keep in the `sqlite3` shell, where foreign keys start off.
 *
 * - `DROP TABLE` runs without foreign keys, and its transaction fails if it ends with orphan rows.
 * - Any other statement fails if an `ON DELETE` action changes a row. A trigger detects that, and exists only inside
 *   the transaction.
 *
 * The guards are ordinary SQL, so they are atomic with the write, on members of any version. A local copy of the
 * schema shows which statements need them.
 */
import { constants, DatabaseSync } from "node:sqlite"
import { KeyPragmas, keysPragma, type Observed } from "../../client/requests/keyPragmas.ts"
import { runStatement } from "../../sqlite/runStatement.ts"
import { finalNameOf, literal, quote, scan } from "../../statements/parsing/scanner.ts"
import { isDropTable, kindOf } from "../../statements/parsing/statementKind.ts"
import type { Request } from "../../statements/protocol/statement.ts"

const { SQLITE_DELETE, SQLITE_IGNORE, SQLITE_INSERT, SQLITE_OK, SQLITE_RECURSIVE, SQLITE_UPDATE } = constants

/** Selects the definitions in an order in which they can be created. */
export const schemaQuery = `SELECT sql FROM sqlite_schema WHERE sql IS NOT NULL
  ORDER BY sql NOT LIKE 'CREATE VIRTUAL%', type NOT IN ('table', 'view'), name`

const mark = " /* cascade guard */"

export const isGuard = ({ sql }: Observed): boolean => sql.endsWith(mark)

/** Whether a statement may change the schema or a pragma. */
export const isStructural = ({ sql }: Observed): boolean => ["schema", "savepoint"].includes(kindOf(sql))

const keys = "sqlite_schema AS child CROSS JOIN pragma_foreign_key_list(child.name) AS key"

const keysTo = (table: string): string => `child.type = 'table' AND key."table" = ${literal(table)} COLLATE NOCASE`

/** Selects each key whose `ON DELETE` action changes rows, with the parts of its trigger. */
const cascadingKeys = `SELECT child.name AS child, key.id, key."table" AS parent, key.on_delete AS action,
    group_concat(format('"%w"', key."from")) AS columns,
    group_concat(format('new."%w" ISNULL', key."from"), ' AND ') AS isCleared,
    group_concat(format('old."%w" NOTNULL', key."from"), ' AND ') AS hasKey,
    group_concat(format('parent."%w" = old."%w"', coalesce(key."to", target.name), key."from"), ' AND ') AS matches
  FROM ${keys} LEFT JOIN pragma_table_info(key."table") AS target ON target.pk = key.seq + 1
  WHERE child.type = 'table' AND key.on_delete IN ('CASCADE', 'SET NULL', 'SET DEFAULT') GROUP BY 1, 2`

/** An action changes a row after its parent is gone, which distinguishes it from the script's own write. */
const triggerOf = (key: Readonly<Record<string, unknown>>) => {
  const { action, child, columns, hasKey, id, isCleared, matches, parent } = key
  const [code, event, verb] = action === "CASCADE"
    ? [SQLITE_DELETE, "DELETE", "delete"]
    : [SQLITE_UPDATE, `UPDATE OF ${columns}`, "change"]
  const name = quote(`cascade guard ${id} ${child}`)
  const message = `ON DELETE ${action} would ${verb} rows of ${child}, but the sqlite3 shell ignores that clause. ` +
    `First run PRAGMA foreign_keys = ON to ${verb} them, or OFF to keep them, outside a transaction`
  const sql = `CREATE TRIGGER ${name} BEFORE ${event} ON ${quote(String(child))}
    WHEN ${hasKey} ${action === "SET NULL" ? `AND ${isCleared}` : ""}
      AND NOT EXISTS (SELECT 1 FROM ${quote(String(parent))} AS parent WHERE ${matches})
    BEGIN SELECT RAISE(ABORT, ${literal(message)}); END`
  return { name, sql, write: `${code} ${child}` }
}

/** Fails if a row refers to a missing row of the table. `errors.ts` takes the message from the invalid JSON path. */
const orphanCheck = (
  table: string
): string => `SELECT json_extract(0, 'FOREIGN KEY constraint failed: after DROP TABLE, rows of ' || child.name
    || ' would refer to missing rows of ' || key."table" || '. To rebuild a table, fill a new one, '
    || 'drop the original, and only then rename, all between BEGIN and COMMIT. '
    || 'To leave rows without a parent, first run PRAGMA foreign_keys = OFF')
  FROM ${keys} CROSS JOIN pragma_foreign_key_check(child.name) AS orphan
  WHERE ${keysTo(table)} AND orphan.fkid = key.id`

/** A database with the cluster's definitions and no rows. */
class LocalSchema {
  readonly database = new DatabaseSync(":memory:", { enableDoubleQuotedStringLiterals: true })
  #triggers: ReadonlyArray<ReturnType<typeof triggerOf>> | undefined

  /** Runs a statement if it changes the schema. */
  apply(sql: string): void {
    if (!/^(?:create|alter|drop|savepoint|release|rollback)$/.test(scan(sql).next().value?.word ?? "")) return
    this.#triggers = undefined
    // Skip the recursion of a `CREATE TABLE … AS`, which may never end.
    this.database.setAuthorizer((action) => action === SQLITE_RECURSIVE ? SQLITE_IGNORE : SQLITE_OK)
    try {
      runStatement(this.database.prepare(sql))
    } catch {
      // Either SQLite creates this table itself, or the member will report the error.
    }
  }

  isReferenced(table: string): boolean {
    return this.database.prepare(`SELECT 1 FROM ${keys} WHERE ${keysTo(table)}`).get() !== undefined
  }

  /** Returns a trigger for each key through which a statement may cascade: all of them, if it does not compile. */
  triggersFor(sql: string) {
    const triggers = this.#triggers ??= this.database.prepare(cascadingKeys).all().map(triggerOf)
    if (triggers.length === 0) return triggers
    // SQLite reports the statement's own write first, and a cascade without the name of a trigger.
    const writes: Array<string> = []
    this.database.setAuthorizer((action, table, _column, _schema, trigger) => {
      const isWrite = action === SQLITE_INSERT || action === SQLITE_UPDATE || action === SQLITE_DELETE
      const write = `${action} ${table}`
      const isFurtherColumn = action === SQLITE_UPDATE && write === writes[0]
      if (isWrite && trigger === null && !isFurtherColumn) writes.push(write)
      return SQLITE_OK
    })
    try {
      this.database.prepare(sql)
      return triggers.filter(({ write }) => writes.includes(write, 1))
    } catch {
      return triggers
    }
  }
}

export interface Guarded {
  readonly steps: ReadonlyArray<Request>
  /** The statements that must end the transaction. */
  readonly checks: ReadonlyArray<Request>
}

export class CascadeGuard {
  #isChosen = false
  #wasOff = false
  #cached: { readonly key: string; readonly schema: LocalSchema } | undefined

  /** Records a `PRAGMA foreign_keys` outside a transaction. */
  choose(isOff: boolean): void {
    this.#isChosen = true
    this.#wasOff ||= isOff
  }

  /** After `OFF` and `ON`, drops stay guarded: drizzle-kit turns the keys on after the first of several rebuilds. */
  covers({ sql }: Request): boolean {
    return kindOf(sql) === "change" ? !this.#isChosen : (!this.#isChosen || this.#wasOff) && isDropTable(sql)
  }

  #schemaOf(definitions: ReadonlyArray<string>): LocalSchema {
    const key = definitions.join(";")
    if (this.#cached?.key === key) return this.#cached.schema
    this.#cached?.schema.database.close()
    this.#cached = { key, schema: new LocalSchema() }
    for (const sql of definitions) this.#cached.schema.apply(sql)
    return this.#cached.schema
  }

  /** Adds the guards to statements. `earlier` are the schema and savepoint statements of their transaction. */
  protect(requests: ReadonlyArray<Request>, definitions: ReadonlyArray<string>, earlier: ReadonlyArray<Observed>) {
    const schema = this.#schemaOf(definitions)
    const pragmas = new KeyPragmas(earlier)
    const steps: Array<Request> = []
    const checks: Array<Request> = []
    const triggers = new Set<string>()
    let count = 0
    for (const [at, request] of requests.entries()) {
      const { seed, sql } = request
      const guard = (text: string): Request => ({ ...request, sql: text + mark, seed: `${count++}.${seed}` })
      const isCovered = this.covers(request) && pragmas.enforces(sql)
      for (const trigger of isCovered && kindOf(sql) === "change" ? schema.triggersFor(sql) : []) {
        if (!triggers.has(trigger.name)) steps.push(guard(trigger.sql))
        triggers.add(trigger.name)
      }
      if (isCovered && isDropTable(sql) && schema.isReferenced(finalNameOf(sql))) {
        steps.push(guard(keysPragma(true)), request, guard(keysPragma(false)))
        checks.push(guard(orphanCheck(finalNameOf(sql))))
      } else steps.push(request)
      if (kindOf(requests[at + 1]?.sql ?? "") !== "change") {
        for (const name of triggers) steps.push(guard(`DROP TRIGGER ${name}`))
        triggers.clear()
      }
      if (!isStructural(request)) continue
      pragmas.observe(request)
      schema.apply(sql)
      this.#cached = { key: "outdated", schema }
    }
    return { steps, checks }
  }
}
