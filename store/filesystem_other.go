//go:build !linux

package store

import "io/fs"

func statFileSystem(string) fileSystem { return fileSystem{} }

func spaceOf(info fs.FileInfo) int64 { return info.Size() }
