/** The wording of operating system errors. */

/** Operating system errors that the user can fix. */
const errnoMessages: ReadonlyMap<unknown, string> = new Map([
  ["ENOENT", "no such file or directory"],
  ["ENOTDIR", "not a directory"],
  ["EISDIR", "is a directory"],
  ["ESPIPE", "is a pipe. Save its contents to a file first"],
  ["EACCES", "permission denied"],
  ["EPERM", "operation not permitted"],
  ["EROFS", "read-only file system"],
  ["ENOSPC", "no space left on device"]
])

/** Describes an error of `node:fs` if the user can fix it. */
export const describeErrno = (cause: unknown): string | undefined =>
  typeof cause === "object" && cause !== null && "code" in cause ? errnoMessages.get(cause.code) : undefined
