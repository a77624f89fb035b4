package run

import "sync"

// Pool runs the jobs of thousands of owners, such as streams, so that an idle one needs no goroutine. A job may block: it holds up no other. The zero value is
// ready, and has no goroutine while no job is due.
type Pool struct {
	mu sync.Mutex
	// first and last are the ends of the queue.
	first, last *Job
	// spare is set while a worker has been started and has taken no job yet.
	spare bool
}

// Job is work that is repeated on demand. It belongs to one Pool.
type Job struct {
	Do func()

	due, running bool
	next         *Job
}

// Signal has a job run without waiting for it. Signals are merged until it starts. A job that is running runs once more afterwards.
func (p *Pool) Signal(j *Job) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !j.due && !j.running {
		p.push(j)
		p.provide()
	}
	j.due = true
}

func (p *Pool) push(j *Job) {
	if p.first == nil {
		p.first = j
	} else {
		p.last.next = j
	}
	p.last = j
}

// provide keeps one spare worker while jobs wait. It gets a core only when one is free, so few workers do all the jobs unless these block.
func (p *Pool) provide() {
	if p.first != nil && !p.spare {
		p.spare = true
		go p.work()
	}
}

func (p *Pool) work() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.spare = false; p.first != nil; {
		j := p.first
		p.first, j.next, j.due, j.running = j.next, nil, false, true
		p.provide()
		p.mu.Unlock()
		j.Do()
		p.mu.Lock()
		if j.running = false; j.due {
			p.push(j)
		}
	}
	p.last = nil
}
