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

const codeOf = (cause: unknown): unknown =>
  typeof cause === "object" && cause !== null && "code" in cause ? cause.code : undefined

/** Describes an error of `node:fs` if the user can fix it. */
export const describeErrno = (cause: unknown): string | undefined => errnoMessages.get(codeOf(cause))

/** Whether an error of `node:fs` means that the disk is full, or that the user's quota is used up. */
export const isFull = (cause: unknown): boolean => ["ENOSPC", "EDQUOT"].includes(String(codeOf(cause)))
