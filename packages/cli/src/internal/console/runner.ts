/** Runs the statements and dot commands of a console, and prints their results. */
import type { Item, OnRows, Session } from "@effect-raft/sql/SqlOperator"
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import type { SqlError } from "effect/sql"
import { escaped, escapedLines } from "../terminal/escape.ts"
import * as Output from "../terminal/output.ts"
import * as Formats from "./formats.ts"
import { type OutputFailed, Streams, write } from "./streams.ts"

export class InvalidCommand extends Data.TaggedError("InvalidCommand")<{ readonly message: string }> {}

export type RunError = SqlError.SqlError | InvalidCommand | OutputFailed

const help = `.tables [PATTERN]     list the tables and views; PATTERN is as in LIKE
.schema [PATTERN]     print the statements that create them
.mode table|json|csv  set the output format
.continue             allow writes again after an error or Ctrl-C in the shell
.help                 print this list
.quit                 exit
A statement ends with a semicolon. Ctrl-C cancels it.
`

/** Parses a dot command. Returns an error for an unknown command or argument. */
export const parseDot = (text: string) => {
  const [, name = "", rest = ""] = /^\.([^\s;]*)\s*(.*?)[\s;]*$/s.exec(text) ?? []
  const argument = /^(["']).*\1$/s.test(rest) ? rest.slice(1, -1) : rest
  if (name === "tables" || name === "schema") return { name, pattern: argument || "%" } as const
  if (name === "help" || name === "continue") return { name } as const
  if (name === "quit" || name === "exit") return { name: "quit" } as const
  const format = Formats.names.find((each) => each === argument)
  if (name === "mode" && format !== undefined) return { name, format } as const
  const message = name === "mode" ? ".mode takes table, json or csv" : `unknown command .${name}: see .help`
  return new InvalidCommand({ message })
}

export const isQuit = ({ kind, text }: Item): boolean => kind === "dot" && parseDot(text).name === "quit"

/** The FROM and WHERE clauses that select schema objects by table name. Internal tables are excluded. */
const objectsLike = (
  pattern: string
): string => `FROM sqlite_schema WHERE sql IS NOT NULL AND name NOT GLOB 'sqlite_*' AND name NOT GLOB 'effect_raft*'
    AND name NOT IN (SELECT name FROM pragma_table_list WHERE type = 'shadow')
    AND tbl_name LIKE '${pattern.replaceAll("'", "''")}'`

/** Whether the failed statement may have been committed. */
export const isInDoubt = (error: RunError): boolean =>
  error._tag === "SqlError" && error.reason._tag === "ConnectionError"

export const useImport = "To start a cluster from a dump, use `effect-raft sql import`"

const replacedBytes = "Warning: a text contains U+FFFD, which may replace bytes that are not valid UTF-8. "
  + "For the exact bytes, select CAST(column AS BLOB)"

/**
 * Returns the message for an error, with the next step. A member's rejection has only a text and a SQLite error code,
 * which several causes share. The text therefore selects some of the advice, but never the outcome or the exit code.
 */
export const describe = (error: RunError): string => {
  if (error._tag === "OutputFailed") return "the output was closed"
  if (error._tag === "InvalidCommand") return escaped(error.message)
  const { _tag, message = _tag } = error.reason
  const text = escapedLines(message)
  if (isInDoubt(error)) return `the write may have happened, so check before you repeat it (${text})`
  if (_tag === "SerializationError") return `${text}. Nothing was committed: run the transaction again`
  if (_tag === "StatementTimeoutError") {
    return `${text.replace(/\. To allow .*/, "")}. To allow more time, pass --timeout`
  }
  if (/maxCommandBytes|request exceeds the maximum/.test(text)) return `${text}. ${useImport}`
  if (text.includes("sqlite_master may not be modified")) return `${text}. To load a dump, pass it with --file`
  return _tag === "AuthorizationError" && text.includes("does not allow")
    ? `the console is read-only without --write, so ${text}`
    : text
}

export class Runner {
  readonly session: Session
  readonly #output: Streams["output"]
  #print: Formats.Printer
  readonly #announced = new Set<string>()
  #hasWarned = false

  constructor(session: Session, format: Formats.Name, output: Streams["output"]) {
    this.session = session
    this.#output = output
    this.#print = Formats.make(format, output.isTTY === true)
  }

  readonly onRows: OnRows<OutputFailed> = (chunk) => {
    const text = this.#print(chunk)
    if (this.#hasWarned || !text.includes("\ufffd")) return write(this.#output, text)
    this.#hasWarned = true
    return Effect.andThen(write(this.#output, text), Output.complain(replacedBytes))
  }

  run({ kind, text }: Item): Effect.Effect<void, RunError> {
    const { session } = this
    if (kind === "statement") return Effect.andThen(this.#announce(text), session.run(text, this.onRows))
    if (kind === "dot") return Effect.suspend(() => this.#runDot(text))
    return { begin: session.begin, commit: session.commit, rollback: session.rollBack }[kind]
  }

  runAtomically(items: ReadonlyArray<Item>): Effect.Effect<void, RunError> {
    const statements = items.map(({ text }) => text)
    const announced = Effect.forEach(statements, (text) => this.#announce(text), { discard: true })
    return Effect.andThen(announced, this.session.runAtomically(statements, this.onRows))
  }

  /** Prints each notice once, because a script may create many indexes. */
  #announce(statement: string): Effect.Effect<void> {
    return Streams.use(({ prompts }) => {
      const notice = this.session.noticeOf(statement)
      if (notice === undefined || this.#announced.has(notice)) return Effect.void
      this.#announced.add(notice)
      return Effect.ignore(write(prompts, `Note: ${notice}.\n`))
    })
  }

  #runDot(text: string): Effect.Effect<void, RunError> {
    const command = parseDot(text)
    if (command instanceof InvalidCommand) return Effect.fail(command)
    switch (command.name) {
      case "tables":
        return this.session.run(
          `SELECT name, type ${objectsLike(command.pattern)} AND type IN ('table', 'view') ORDER BY name`,
          this.onRows
        )
      case "schema":
        return this.session.run(
          `SELECT sql ${objectsLike(command.pattern)} ORDER BY type <> 'table', rowid`,
          ({ rows }) => write(this.#output, rows.map(([sql]) => `${escapedLines(String(sql))};\n`).join(""))
        )
      case "mode":
        this.#print = Formats.make(command.format, this.#output.isTTY === true)
        return Effect.void
      case "help":
        return write(this.#output, help)
      case "continue":
      case "quit":
        return Effect.void
    }
  }
}
