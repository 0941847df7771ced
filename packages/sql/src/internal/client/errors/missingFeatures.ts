/** The remedies for SQL that an ORM offers, or that other builds of SQLite accept, but that Node's build lacks. */

const quotes = "Node's SQLite reads double quotes only as names, so write a string in single quotes"

const remedies: ReadonlyArray<readonly [RegExp, string]> = [
  [
    /^near "(?:limit|order)": syntax error$/i,
    "If this is an UPDATE or a DELETE, Node's SQLite allows no ORDER BY or LIMIT there. Use a subquery: " +
    "WHERE id IN (SELECT id FROM … ORDER BY … LIMIT …)"
  ],
  [/should this be a string literal in single-quotes\?$/, quotes],
  [/^default value of column .* is not constant$/, quotes],
  [
    /no such function: regexp$/i,
    "Node's SQLite has no REGEXP. Use LIKE or GLOB, or filter the rows in the application"
  ],
  [
    /no such function: soundex$/i,
    "Node's SQLite has no soundex. Compute it in the application, and store it in a column"
  ]
]

export const remedyFor = (message: string): string | undefined =>
  remedies.find(([pattern]) => pattern.test(message))?.[1]
