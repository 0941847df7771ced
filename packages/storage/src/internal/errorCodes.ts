/** Extracts error codes from Node errors, of any realm. */

const fieldOf = (cause: unknown, name: "code" | "errcode"): unknown =>
  typeof cause === "object" && cause !== null ? Reflect.get(cause, name) : undefined

/** The operating system error code, such as `ENOENT`. Undefined if the error has none. */
export const codeOf = (cause: unknown): unknown => fieldOf(cause, "code")

/** The primary SQLite result code, without the extended bits. 0 if the error has none. */
export const sqliteCodeOf = (cause: unknown): number => Number(fieldOf(cause, "errcode") ?? 0) & 0xff
