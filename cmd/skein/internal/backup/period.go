package backup

import (
	"errors"
	"time"

	"skein/internal/base/durationtext"
	"skein/sql/bind"
)

// Period is the value of a flag that takes a positive duration, such as '7 days' or 168h.
type Period time.Duration

// Set implements pflag.Value.
func (p *Period) Set(text string) error {
	d, err := time.ParseDuration(text)
	if err != nil {
		d, err = bind.ParseRetention(text)
	}
	if err != nil {
		return err
	} else if d <= 0 {
		return errors.New("it must be more than zero")
	}
	*p = Period(d)
	return nil
}

func (p *Period) String() string {
	if *p == 0 {
		return ""
	}
	return time.Duration(*p).String()
}

// Type implements pflag.Value.
func (p *Period) Type() string { return "duration" }

// Retention is a Period that refuses ambiguous units, as one must after which data is deleted.
type Retention struct{ *Period }

// Set implements pflag.Value.
func (r Retention) Set(text string) error {
	if err := durationtext.CheckUnits(text); err != nil {
		return err
	}
	return r.Period.Set(text)
}

// Delay is a Retention that may also be 0.
type Delay struct{ *Period }

// Set implements pflag.Value.
func (d Delay) Set(text string) error {
	if zero, err := time.ParseDuration(text); err == nil && zero == 0 {
		*d.Period = 0
		return nil
	}
	return Retention(d).Set(text)
}
