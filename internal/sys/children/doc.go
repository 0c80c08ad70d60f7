// Package children starts child processes and reaps orphans, without taking the exit status of a
// child from the code that started it. A process that reaps orphans must start every child here.
package children
