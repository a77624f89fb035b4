package explain

// shiftProblems describes the shift of the clients' requests, if there is one.
func (x *explainer) shiftProblems() []string {
	if x.port == nil {
		return nil
	}
	if s := x.in.Facts.Shifts[x.port.Flow]; s.Phase != "" {
		return []string{s.Text(x.port.Flow, 0)}
	}
	return nil
}
