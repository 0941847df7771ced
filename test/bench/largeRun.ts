/** The section of `docs/performance.md` about a run of `test/routine/large.ts`, which `pnpm bench` does not record. */

export const largeRun = `## A database of 2 GB

In this run, a cluster with a database of 2 GB kept serving during each operation, and lost or repeated no acknowledged write:

| operation | duration | failed requests | longest request | peak disk of a member | peak memory of a member |
| --- | ---: | ---: | ---: | ---: | ---: |
| [backfill](./guide/sql.md#backfill-a-large-table) of every row | 225 s | 0 of 3,620 | 2.9 s | 4.0 GB | 274 MB |
| replace a member | 152 s | 0 of 2,601 | 2.3 s | 5.5 GB | 352 MB |
| take a backup | 89 s | 0 of 1,460 | 1.1 s | 6.1 GB | 351 MB |
| restore it to one new node, and start that node | 46 s | 0 of 759 | 1.7 s | 4.0 GB | 278 MB |

Three members with default settings hold 3.8 million rows, and serve 16 requests per second: queries, writes, transactions,
jobs and locks. No request is retried. Memory includes the child processes, but not the page cache. The peaks exclude the CLI
and the backup file.

The figures are from one run of \`pnpm exec node test/routine/large.ts 2000\`, recorded at commit 4e86ec550. The members and the
clients shared two cores and one disk of an otherwise idle machine, whose processor was not recorded. On an overloaded machine,
the operations take longer, and requests can fail. To measure your machine, run that command in this repository. The argument is
the size in MB, and the temporary directory needs about 20 times that space.`
