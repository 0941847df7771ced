/**
 * Keeps `lastInsertRowid` exact without `SafeIntegers`. `node:sqlite` rejects a large integer in a row, but rounds a
 * row ID. So a write that returns no rows always requests bigints, and the client converts those that fit a number.
 */
import { tokensOf } from "../../statements/parsing/scanner.ts"
import { kindOf, memoize } from "../../statements/parsing/statementKind.ts"
import type { Request, Written } from "../../statements/protocol/statement.ts"
import { narrowed } from "./largeIntegers.ts"
import { hasLazy, withDerived } from "./lazyProperty.ts"

const isWriteWithoutRows = memoize((sql) =>
  kindOf(sql) === "change" && !(/returning/i.test(sql) && tokensOf(sql).some(({ word }) => word === "returning"))
)

export const requestOf = (request: Request): Request =>
  isWriteWithoutRows(request.sql) ? { ...request, bigints: true } : request

/** Does not count as a read of the ID: see `lazyRowIds.ts`. */
export const resultOf = (written: Written): Written => {
  const changes = narrowed(written.changes)
  const id = () => narrowed(written.lastInsertRowid)
  return hasLazy(written)
    ? withDerived<Written, "lastInsertRowid">({ changes, lastInsertRowid: 0 }, "lastInsertRowid", id, written)
    : { changes, lastInsertRowid: id() }
}
