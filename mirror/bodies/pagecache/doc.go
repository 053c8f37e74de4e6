// Package pagecache asks the kernel which parts of a file it has in memory, and advises it on that. Only Linux tells.
package pagecache
