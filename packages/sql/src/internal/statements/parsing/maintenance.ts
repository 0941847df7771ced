/** Recognizes the statements that always end, but block the database for a time that grows with its size. */
import { tokenize } from "./tokenizer.ts"

/** Names the work of such a statement. */
export const maintenanceOf = (sql: string): string | undefined => {
  // Optimization: most statements need no tokens.
  if (!/vacuum|index|analyze/i.test(sql)) return undefined
  const [first, second] = tokenize(sql)
  if (first === "vacuum" || first === "reindex" || first === "analyze") return first.toUpperCase()
  return first === "create" && (second === "index" || second === "unique") ? "building an index" : undefined
}

export const noticeOf = (sql: string): string | undefined => {
  const work = maintenanceOf(sql)
  return work && `${work} makes SQL requests wait on all members, for a time that grows with the data`
}
