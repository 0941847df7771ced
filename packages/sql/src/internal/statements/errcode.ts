/** Reads the result code and the message of an error that `node:sqlite` has thrown. */

/** The extended result code of a SQLite error, or 0 for any other error. */
export const errcodeOf = (error: unknown): number =>
  error instanceof Error && "errcode" in error ? Number(error.errcode) : 0

export const messageOf = (error: unknown): string => error instanceof Error ? error.message : String(error)
