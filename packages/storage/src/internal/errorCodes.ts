/**
 * Reads the codes in errors of Node.
 *
 * Test environments such as Jest have an `Error` of their own, and Node's errors are no instances of it. So nothing
 * here asks for the class.
 */

const fieldOf = (cause: unknown, name: "code" | "errcode"): unknown =>
  typeof cause === "object" && cause !== null ? Reflect.get(cause, name) : undefined

/** The code of the operating system, such as `ENOENT`; undefined if the error has none. */
export const codeOf = (cause: unknown): unknown => fieldOf(cause, "code")

/** The code of SQLite without its details, which are in the higher bytes; 0 if the error has none. */
export const sqliteCodeOf = (cause: unknown): number => Number(fieldOf(cause, "errcode") ?? 0) & 0xff
