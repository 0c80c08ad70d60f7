package page

import (
	"context"
	"os"
	"os/exec"
	"time"

	"github.com/chromedp/chromedp"
)

// remoteHost is a name for the IP address of StartChromium which Chromium does not treat as a secure origin.
const remoteHost = "sentinel.test"

// StartChromium starts a headless browser that can reach only one IP address.
// The error is exec.ErrNotFound if Chromium is not installed.
func StartChromium(ip string) (browser context.Context, stop func(), err error) {
	path, err := exec.LookPath("chromium")
	if err != nil {
		return nil, nil, err
	}
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path), chromedp.WindowSize(1200, 800), chromedp.StartTimeout(2*time.Minute),
		chromedp.Flag("disable-gpu", true), chromedp.Flag("disable-software-rasterizer", true),
		chromedp.Flag("host-resolver-rules", "MAP "+remoteHost+" "+ip+", MAP * ~NOTFOUND, EXCLUDE "+ip))
	if os.Geteuid() == 0 {
		options = append(options, chromedp.NoSandbox, chromedp.ModifyCmdFunc(keepPriority))
	}
	allocator, release := chromedp.NewExecAllocator(context.Background(), options...)
	browser, closeBrowser := chromedp.NewContext(allocator)
	stop = func() {
		closeBrowser()
		release()
	}
	err = chromedp.Do(browser)
	if err != nil {
		stop()
		return nil, nil, err
	}
	return browser, stop, nil
}

// keepPriority stops Chromium from raising its priority, as root can. It would starve the servers of other tests.
func keepPriority(cmd *exec.Cmd) {
	setpriv, err := exec.LookPath("setpriv")
	if err != nil {
		return // only Linux has it
	}
	cmd.Args = append([]string{setpriv, "--bounding-set=-sys_nice", "--pdeathsig=KILL", cmd.Path}, cmd.Args[1:]...)
	cmd.Path = setpriv
}
