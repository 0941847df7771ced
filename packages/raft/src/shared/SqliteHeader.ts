/** Recognizes a SQLite database file. It is shared because the CLI must work without `@effect-raft/sql`. */

/** The first bytes of every SQLite database file, in ASCII. */
export const magic = "SQLite format 3\0"

export const hasMagic = (bytes: Uint8Array): boolean =>
  String.fromCharCode(...bytes.subarray(0, magic.length)) === magic
