/** The output of `.dump` for one database, from two versions of `sqlite3`. The older one follows a `VACUUM`. */
import { join } from "node:path"

export const versions = ["3.40", "3.53"]

export const dumpOf = (version: string): string => join(import.meta.dirname, `${version}.sql`)

export const query = `SELECT body, score, (SELECT max(seq) FROM sqlite_sequence) AS counter,
  (SELECT rowid FROM "Se arch"('hello')) AS fts5, (SELECT v FROM "Se arch_config" WHERE k = 'rank') AS rank,
  (SELECT docid FROM four WHERE a MATCH 'it') AS fts4, (SELECT id || c FROM places WHERE a = 2.5) AS place,
  (SELECT rowid FROM external('inf')) AS external,
  (SELECT a FROM places_data) AS plain, (SELECT stat FROM sqlite_stat1 WHERE idx = 'by_body') AS stat FROM notes`

export const expected = ["a\né\\,Inf)", -Infinity, 7, 4, "bm25(2.0)", 9, "3x", 5, 1, "1 1"]
