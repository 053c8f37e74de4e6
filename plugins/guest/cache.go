package guest

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/plugins/fuel"
)

// A Compiler validates, rewrites and compiles a module whose memory has at most the given number
// of pages. Afterwards, wazero's compilation cache in cacheDir must have the machine code, under
// the key of the module that [fuel.Hollow] makes of the rewritten one. If cacheDir is "", it keeps
// nothing. It is best to do all that in another process, because it can take any time and any
// amount of memory. If it cannot write to cacheDir, its error matches [ErrDisk].
type Compiler func(module []byte, cacheDir string, pages uint32) error

// ErrDisk says that compiled code cannot be stored, as on a full disk. That is no fault of the module.
var ErrDisk = errors.New("the disk does not take compiled code")

// blameDisk makes an error of the file system match [ErrDisk], and returns any other as it is.
func blameDisk(err error) error {
	if errors.As(err, new(*fs.PathError)) || errors.As(err, new(*os.LinkError)) {
		return fmt.Errorf("%w: %w", ErrDisk, err)
	}
	return err
}

// A Cache keeps the results of compilation on disk, so that a restart takes
// milliseconds. It keeps the machine code, and the rewritten module without the
// code of its functions, which would take wazero long to read and validate.
//
// Whoever can write to the directory can run any code in this process, so it
// must belong to this process's user alone. Damaged files could crash the
// process, so their checksums are compared before wazero reads them.
type Cache struct {
	// OnCompile is called before each compilation with the name in the module's manifest, and
	// done after it. It may be nil, and must be set before the first use of the cache.
	OnCompile func(plugin string) (done func())

	dir     string   // "": a temporary one, which Close removes
	compile Compiler // nil: the cache keeps nothing, and programs compile what they run
	logger  *slog.Logger
	options Options // who must vouch for a module
	keeps   bool    // the directory outlives the process
	engines engines

	mu        sync.Mutex // also held during a compilation, so that there is one at a time; protects the fields below, and dir
	ready     bool       // the directory exists, and its owner was checked
	temporary bool
	lasts     map[string]bool // the plugins that ran, see last.go
	held      heldLasts       // see Cache.HoldLasts; nil: modules are kept at once
	missing   []Source        // see Cache.EndStart
	spared    []Source        // their downloads stay, although they do not run
	rehearsed []string        // the entries that the compiler has passed without keeping anything
}

// NewCache returns a cache in a directory, or in a temporary one if dir is "".
// The options say who must vouch for a module.
func NewCache(dir string, compile Compiler, o Options, logger *slog.Logger) *Cache {
	return &Cache{dir: dir, compile: compile, options: o, logger: logger, keeps: dir != "" && compile != nil, lasts: map[string]bool{}}
}

// An entry of the cache is a directory with these files.
const (
	cachedModule = "module.wasm" // the rewritten module without its code; it is only written if the module was valid
	cachedCode   = "code"        // the directory of wazero's compilation cache
	cachedSums   = "sums.json"   // the checksum of each file; written last

	cachedForm = 4 // the version of this format, and of the prices and imports in the rewritten code
)

// open creates the directory, or checks the one that exists.
func (c *Cache) open() error {
	if c.dir == "" {
		dir, err := os.MkdirTemp("", "edgecache-plugins-")
		if err != nil {
			return fmt.Errorf("a directory to compile in (node.data_dir is none): %w", err)
		}
		c.dir, c.temporary = dir, true
	}
	if err := makeOurs(c.dir); err != nil { // somebody may have removed a temporary directory meanwhile
		return err
	}
	c.ready = true
	return nil
}

// makeOurs creates a directory for code that this process runs. If it exists,
// makeOurs checks that nobody else can write there.
func makeOurs(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return blameDisk(err)
	}
	info, err := os.Stat(dir)
	if err != nil {
		return err
	}
	return checkOurs(dir, info)
}

func checkOurs(dir string, info fs.FileInfo) error {
	if mode := info.Mode().Perm(); mode&0o077 != 0 {
		return fmt.Errorf("%s: mode %#o lets others write or read machine code that this process runs; chmod 700 expected", dir, mode)
	}
	if !ours(info) {
		return fmt.Errorf("%s: it belongs to another user, who could write machine code that this process runs", dir)
	}
	return nil
}

// Close removes the directory if it is temporary.
func (c *Cache) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.temporary {
		_ = os.RemoveAll(c.dir)
		c.dir, c.temporary, c.ready = "", false, false
	}
}

// Key says what the cache must keep for the module. It begins with the hash of the
// plugin's file, and ends with the name of its entry.
func (m *Module) Key() string {
	if m.script != nil {
		return m.SHA256 + "-" + m.entry()
	}
	return m.entry()
}

// compiledSum returns the hash of the binary that is compiled for the module.
func (m *Module) compiledSum() string {
	if m.script != nil {
		return m.script.engine
	}
	return m.SHA256
}

// entry returns the name of the module's entry in the cache. It contains
// everything on which the result of a compilation depends.
func (m *Module) entry() string {
	return fmt.Sprintf("%s-%s-%d.%d-%d.%d-%d-%s-%s", m.compiledSum(), m.Manifest.Kind, abiMajor, abiMinor, fuel.Version, cachedForm, m.Manifest.Limits.MemoryPages, wazeroVersion(), runtime.GOARCH)
}

// wazeroVersion returns the version of wazero, or "unknown" if the build does
// not contain it.
var wazeroVersion = sync.OnceValue(func() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, dep := range info.Deps {
			if dep.Path == "github.com/tetratelabs/wazero" {
				return filepath.Base(dep.Version)
			}
		}
	}
	return "unknown"
})

// take loads the compiled form of a module. If there is none, it checks,
// rewrites and compiles the binary. reread returns the binary again, so that it need
// not stay in memory.
func (c *Cache) take(m *Module, binary []byte, reread func() ([]byte, error)) error {
	if c.compile == nil {
		return m.take(binary)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	err := c.open()
	switch {
	case errors.Is(err, ErrDisk):
		return c.doWithoutDisk(m, binary, err)
	case err != nil && c.dir != "":
		return err
	case err != nil || Interprets(): // A container with a read-only root has no temporary folder.
		return c.rehearse(m, binary)
	}
	entry := filepath.Join(c.dir, m.entry())
	err = c.check(entry)
	if errors.Is(err, fs.ErrNotExist) && c.borrow(m.entry()) {
		err = c.check(entry)
	}
	if err == nil {
		m.code, m.renew = filepath.Join(entry, cachedCode), func() error { return c.renew(m, entry, reread) }
		m.binary, err = os.ReadFile(filepath.Join(entry, cachedModule))
		return err
	}
	if !errors.Is(err, fs.ErrNotExist) {
		c.logger.Warn("plugins: what was compiled is damaged, it is compiled again", "module", m.Path, "err", err)
	}
	return c.fill(m, binary, entry)
}

// doWithoutDisk takes a module whose machine code the disk has refused.
func (c *Cache) doWithoutDisk(m *Module, binary []byte, why error) error {
	c.logger.Warn("plugins: a module is compiled in memory, and again at the next start", "module", m.Path, "err", why)
	m.code = ""
	return c.rehearse(m, binary)
}

// rehearse takes a module for which no machine code can be handed over, so that this process has
// to compile it. The compiler does so first, which shows that the module stays within the limits.
func (c *Cache) rehearse(m *Module, binary []byte) error {
	if Interprets() && len(c.rehearsed) == 0 {
		c.logger.Warn("plugins: they run in wazero's interpreter, which is many times slower; its compiler needs " + CompilerNeeds)
	}
	if slices.Contains(c.rehearsed, m.entry()) {
		return m.rewrite(binary)
	}
	err := c.compileAndLook(m, binary, "")
	if err == nil {
		c.rehearsed = append(c.rehearsed, m.entry())
	}
	return err
}

// borrow copies an entry from [Options.Borrowed], and reports whether it has. wazero writes to the directory
// that it reads, and the node may prune its own. Even root takes no entry of another user, who could
// otherwise run code as root.
func (c *Cache) borrow(entry string) bool {
	lender, err := os.OpenRoot(c.options.Borrowed)
	if err != nil {
		return false
	}
	defer lender.Close()
	if info, err := lender.Stat("."); err != nil || checkOurs(lender.Name(), info) != nil {
		return false
	}
	files, err := fs.Sub(lender.FS(), entry)
	return err == nil && os.CopyFS(filepath.Join(c.dir, entry), files) == nil
}

// renew compiles a module again, because wazero did not accept the machine code
// that was kept.
func (c *Cache) renew(m *Module, entry string, reread func() ([]byte, error)) error {
	binary, err := reread()
	if err != nil {
		return err
	}
	if sum := sha256.Sum256(binary); hex.EncodeToString(sum[:]) != m.compiledSum() {
		return fmt.Errorf("%s changed while it was loaded", m.Path)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.logger.Warn("plugins: what was compiled is for another processor, it is compiled again", "module", m.Path)
	if err := os.RemoveAll(entry); err != nil {
		return err
	}
	return c.fill(m, binary, entry)
}

// fill compiles a module into an entry, or else for this process alone.
func (c *Cache) fill(m *Module, binary []byte, entry string) error {
	if slices.Contains(c.rehearsed, m.entry()) { // or each reload on a full disk would compile it again
		m.code = ""
		return m.rewrite(binary)
	}
	err := blameDisk(c.writeEntry(m, binary, entry))
	if errors.Is(err, ErrDisk) {
		return c.doWithoutDisk(m, binary, err)
	}
	return err
}

// writeEntry compiles a module in a new directory, and then renames that to entry.
func (c *Cache) writeEntry(m *Module, binary []byte, entry string) error {
	work, err := os.MkdirTemp(c.dir, "new-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	if err := c.compileAndLook(m, binary, filepath.Join(work, cachedCode)); err != nil {
		return err
	}
	if m.binary, err = fuel.Hollow(m.binary); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(work, cachedModule), m.binary, 0o600); err != nil {
		return err
	}
	sums, err := sumsOf(work)
	if err != nil {
		return err
	}
	text, err := json.Marshal(sums)
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(work, cachedSums), text, 0o600); err != nil {
		return err
	}
	m.code = filepath.Join(entry, cachedCode)
	// Another process may have made the entry meanwhile, and be reading it.
	if os.Rename(work, entry) == nil || c.check(entry) == nil {
		return nil
	}
	if err := os.RemoveAll(entry); err != nil {
		return err
	}
	return os.Rename(work, entry)
}

// compileAndLook runs the compiler, and explains the seconds for which a start or a reload seems
// to hang. wazero reads the module in this process only after the compiler has survived it.
func (c *Cache) compileAndLook(m *Module, binary []byte, code string) error {
	if err := m.rewrite(binary); err != nil {
		return err
	}
	if c.OnCompile != nil {
		defer c.OnCompile(m.Manifest.Name)()
	}
	what, again := "a module", "the result is cached for later starts"
	if m.IsScript() {
		what = "the engine for a script"
	}
	if !c.keeps {
		again = "without node.data_dir, each start does so"
	} else if Interprets() {
		again = "for the interpreter, each start does so"
	} else if code == "" {
		again = "the result stays in memory"
	}
	c.logger.Info("plugins: compiling "+what+", which can take some seconds; "+again, "module", m.Path)
	began := time.Now()
	if err := c.compile(binary, code, m.Manifest.Limits.MemoryPages); err != nil {
		return fmt.Errorf("compilation: %w", err)
	}
	c.logger.Info("plugins: compiled", "module", m.Path, "took", time.Since(began).Round(time.Millisecond))
	return m.look(binary)
}

// check returns an error if the files of an entry have changed since they were
// written.
func (c *Cache) check(entry string) error {
	text, err := os.ReadFile(filepath.Join(entry, cachedSums))
	if err != nil {
		return err
	}
	var want map[string]string
	if err := json.Unmarshal(text, &want); err != nil {
		return err
	}
	got, err := sumsOf(entry)
	if err != nil {
		return err
	}
	if len(got) != len(want) || len(want) < 2 {
		return fmt.Errorf("%d files, %d expected", len(got), len(want))
	}
	for name, sum := range want {
		if got[name] != sum {
			return fmt.Errorf("%s is not what was written", name)
		}
	}
	return nil
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// sumsOf returns the sizes and checksums of an entry's files. They reveal
// damage, but no attack: whoever can write the files can write the checksums,
// too.
func sumsOf(entry string) (map[string]string, error) {
	sums := map[string]string{}
	return sums, filepath.WalkDir(entry, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || d.Name() == cachedSums {
			return err
		}
		if !d.Type().IsRegular() {
			return fmt.Errorf("%s is no file", path)
		}
		name, err := filepath.Rel(entry, path)
		if err != nil {
			return err
		}
		sums[name], err = sumOf(path)
		return err
	})
}

func sumOf(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	sum := crc32.New(castagnoli)
	size, err := io.Copy(sum, f)
	return fmt.Sprintf("%d %08x", size, sum.Sum32()), err
}

// Prune removes all entries whose keys are not in keep, with their downloads, and the
// last modules of plugins that did not run.
func (c *Cache) Prune(keep []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	unused := func(entry string) bool {
		return !slices.ContainsFunc(keep, func(key string) bool { return strings.HasSuffix(key, entry) })
	}
	c.rehearsed = slices.DeleteFunc(c.rehearsed, unused)
	if !c.ready { // the directory was never used
		return
	}
	entries, err := os.ReadDir(c.dir)
	for _, e := range entries {
		if unused(e.Name()) && e.Name() != downloads {
			err = errors.Join(err, os.RemoveAll(filepath.Join(c.dir, e.Name())))
		}
	}
	if err = errors.Join(err, c.pruneLast(), c.pruneDownloads(keep)); err != nil {
		c.logger.Warn("plugins: what is no longer used cannot be removed", "err", err)
	}
}
