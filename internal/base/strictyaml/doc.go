// Package strictyaml reads YAML, environment variables and flags into structs
// with yaml tags. It is strict: an unknown key, a value of another type or a
// second document is a mistake. It continues after a mistake, and reports all
// of them at once. Each report has the line, and says what would be right.
//
// [Read] reads a file into a struct. [Parse] reads a text whose structure is
// not known, and reads long lists in pieces (piece.go). Mistakes never show the
// values of a configuration, because these may be secrets.
package strictyaml
